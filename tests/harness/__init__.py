"""Starts venues, their services, test hosts and witnesses for suites. tests/README.md shows how to use it."""

from . import config
from .api import Api
from .cluster import Cluster, cluster_of
from .network import LOOPBACK, Host, veth_pair
from .operators import Operator
from .process import LONG, REPOSITORY, Process, faketime, program, refusal, rialto, run, setting, until
from .remote import remote_venue
from .venue import Node, Services, Venue
from .witness import Witnesses

__all__ = [
    "LONG",
    "LOOPBACK",
    "REPOSITORY",
    "Api",
    "Cluster",
    "Host",
    "Node",
    "Operator",
    "Process",
    "Services",
    "Venue",
    "Witnesses",
    "cluster_of",
    "config",
    "faketime",
    "program",
    "refusal",
    "remote_venue",
    "rialto",
    "run",
    "setting",
    "until",
    "veth_pair",
]
