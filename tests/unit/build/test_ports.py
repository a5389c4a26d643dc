"""Tests that run side by side get different ports: else one could take another's server for its own."""

import socket

import tap

from server import RESERVATIONS_MAX, free_port


def any_port():
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]


def the_kernel_gives_a_port_to_nobody_else():
    ours = {free_port() for _ in range(RESERVATIONS_MAX)}
    assert len(ours) == RESERVATIONS_MAX and ours.isdisjoint(any_port() for _ in range(2000))


def a_server_can_listen_on_it_again_and_again():
    port = free_port()
    for host in "127.0.0.1", "127.0.0.1", "127.0.0.2":
        with socket.socket() as early:
            assert early.connect_ex((host, port)) != 0
        with socket.create_server((host, port)):
            socket.create_connection((host, port)).close()


tap.run(the_kernel_gives_a_port_to_nobody_else, a_server_can_listen_on_it_again_and_again)
