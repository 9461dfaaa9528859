# SPDX-License-Identifier: BSD-3-Clause
"""Describes the wheel. python/build runs it on a copy of this folder, and sets the variables."""
import os
from glob import glob

from setuptools import Extension, setup

if "CAISSON_LIBRARY_DIR" not in os.environ:
    raise SystemExit("the package needs caisson's C library: make the wheel with python/build")

source = os.environ["CAISSON_SOURCE_DIR"]
bundled = glob("caisson/*.so.1")
setup(
    version=os.environ["CAISSON_VERSION"],
    packages=["caisson", "caisson.aio"],
    package_data={"caisson": ["py.typed", "*.pyi", "*.so.1"]},
    ext_modules=[
        Extension(
            "caisson._native",
            sorted(glob("native/*.c")),
            include_dirs=[source, source + "/include"],
            library_dirs=[os.environ["CAISSON_LIBRARY_DIR"]],
            libraries=["caisson-client-c"],
            runtime_library_dirs=["$ORIGIN"] if bundled else [],
            extra_compile_args=["-std=gnu23", "-g0", "-fvisibility=hidden", "-Wall", "-Wextra",
                                "-Wconversion", "-Wshadow", "-Wno-unused-parameter"],
            extra_link_args=["-s", "-Wl,-z,now"],
            py_limited_api=True,
        )
    ],
    options={"bdist_wheel": {"py_limited_api": "cp311"}},
)
