# SPDX-License-Identifier: BSD-3-Clause
"""Logs are created, changed and removed."""
import asyncio

import pytest

import caisson
import caisson.aio
from support import Cluster


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("changing"), "main") as started:
        yield started


def test_log_is_created_changed_removed_and_brought_back(client):
    assert not client.create_log("a", ring_bytes=1 << 20, quorum=2, nodes=[1, 3]).unconfirmed
    position = client.log("a").append(b"kept")
    with pytest.raises(caisson.Held):
        client.set_retention("a", retention_age=3600)
    client.set_retention("a", retention_age=3600, accept_loss=True)
    client.resize_log("a", 2 << 20)
    client.remove_log("a")
    listed = client.logs()[-1]
    assert (listed[2:7], listed.nodes) == (("removed", 2 << 20, 2, 0, 3600), [1, 3])
    with pytest.raises(caisson.NotFound):
        client.log("a")
    client.restore_log("a")
    assert client.log("a").read(position) == b"kept"


@pytest.mark.parametrize("wrong", [{"name": "../a"}, {"name": "a" * 9999}, {"ring_bytes": 5},
                                   {"quorum": "most"}, {"quorum": 1}, {"nodes": [64]}])
def test_bad_log_is_refused(client, wrong):
    with pytest.raises(caisson.Invalid):
        client.create_log(**{"name": "b", **wrong})


@pytest.mark.parametrize("key", ["ring_bytes", "retention_bytes"])
def test_negative_size_is_named(client, key):
    with pytest.raises(caisson.Invalid, match=f"{key}=-1"):
        client.create_log("b", **{key: -1})


def test_name_passes_to_a_new_log_with_asyncio(cluster):
    async def twice():
        async with await caisson.aio.connect(cluster.file) as client:
            for payload in (b"old", b"new"):
                await client.create_log("c", ring_bytes=1 << 20)
                log = await client.log("c")
                assert await log.read(await log.append(payload)) == payload
                await client.remove_log("c", for_good=True)
            assert "c" not in [log.name for log in await client.logs()]

    asyncio.run(twice())
