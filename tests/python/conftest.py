# SPDX-License-Identifier: BSD-3-Clause
"""The clusters of the tests. All tests share one; those that break a cluster share another."""
import pytest

import caisson
from support import Cluster


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("steady"), "main", "quiet", "small", "map", "settings",
                 "locks", "once") as started:
        yield started


@pytest.fixture(scope="session")
def second_cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("fragile"), "main", "map", "locks") as started:
        yield started


@pytest.fixture
def fragile(second_cluster):
    yield second_cluster
    second_cluster.heal()


@pytest.fixture
def client(cluster):
    with caisson.connect(cluster.file) as connected:
        yield connected


@pytest.fixture
def log(client):
    return client.log("main")


@pytest.fixture
def table(client):
    with client.log("map").map() as opened:
        yield opened


@pytest.fixture
def locks(client):
    return client.log("locks").coordinator()


@pytest.fixture
def key(request):
    """A key or a name that no other test uses."""
    return request.node.name.encode()[-48:]
