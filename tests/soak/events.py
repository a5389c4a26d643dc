"""What happens to the cluster. An event gets the nodes with its victim first, and calls `hold` while its fault lasts.

The caller repairs the disks and the network afterwards."""
import functools
import time
from collections.abc import Callable
from typing import Any, NamedTuple

from cluster import Node, reports_holding_replay, wait_until
from deployment import RECOVERY_SECONDS, Deployment, set_disk

Hold = Callable[[], None]


def kill(_: Deployment, nodes: list[Node], hold: Hold) -> None:
    nodes[0].kill()
    hold()
    nodes[0].launch()


def cut_off(cluster: Deployment, nodes: list[Node], hold: Hold) -> None:
    """Clients still reach the node."""
    for other in nodes[1:]:
        cluster.cut(nodes[0], other)
    hold()


def cut_link(cluster: Deployment, nodes: list[Node], hold: Hold) -> None:
    """The other end is always a follower."""
    cluster.cut(nodes[0], nodes[1])
    hold()


def sick_disk(_: Deployment, nodes: list[Node], hold: Hold, **fault: Any) -> None:
    set_disk(nodes[0], **fault)
    hold()


def long_report(_: Deployment, nodes: list[Node], hold: Hold) -> None:
    with reports_holding_replay(nodes[-1], nodes[:1], "rates"):
        hold()


def kill_during_reports(cluster: Deployment, nodes: list[Node], hold: Hold) -> None:
    """Whichever follower wins the election must end its report, and has five seconds of WAL to replay."""
    with reports_holding_replay(nodes[0], nodes[1:], "rates"):
        time.sleep(5)
        kill(cluster, nodes, hold)


def switchover(_: Deployment, nodes: list[Node], __: Hold) -> None:
    nodes[0].rows(f"SELECT rustdb_switchover(id) FROM rustdb_nodes WHERE address = '{nodes[1].address}'", timeout=60)
    wait_until(lambda: nodes[1].is_ready("?role=leader"), "the switchover")


def rolling_restart(cluster: Deployment, nodes: list[Node], _: Hold) -> None:
    """The steps of docs/cluster/CLUSTER.md."""
    for node in reversed(nodes):
        cluster.await_catch_up()
        if status := node.stop(90):
            raise RuntimeError(f"{node} has stopped with status {status}")
        node.launch()
        wait_until(node.is_ready, f"the start of {node}", RECOVERY_SECONDS)


class Event(NamedTuple):
    run: Callable[[Deployment, list[Node], Hold], None]
    hits_leader: bool = True  # otherwise the leader is the last of the nodes
    is_planned: bool = False


FAULTS: dict[str, Callable[[Deployment, list[Node], Hold], None]] = {
    "killed": kill, "cut_off": cut_off, "loses_one_link": cut_link,
    "disk_full": functools.partial(sick_disk, full=True),
    "disk_hung": functools.partial(sick_disk, hung=True),
    "disk_slow": functools.partial(sick_disk, read_ms=50, sync_ms=600)}
EVENTS = {
    "switchover": Event(switchover, is_planned=True),
    "rolling_restart": Event(rolling_restart, is_planned=True),
    "leader_killed_during_reports": Event(kill_during_reports),
    **{f"{role}_{name}": Event(run, role == "leader")
       for role in ("leader", "follower") for name, run in FAULTS.items()},
    "follower_held_by_report": Event(long_report, hits_leader=False)}
