# SPDX-License-Identifier: BSD-3-Clause
"""The promises to the operator."""
from enum import Enum


class Promise(Enum):
    GREEN = "green is true"
    SUCCESS = "success is durable and whole"
    MINORITY = "a minority stops nothing, and a passing fault passes"
    ONE_COPY = "one sound copy is enough"
    SLIP = "no slip and no advice destroys data"


class Breach(Exception):
    def __init__(self, promise: Promise, what: str) -> None:
        super().__init__(what)
        self.promise = promise
