"""The system that a build is for: this one, or the one that BUILD/cross.ini describes (sysroot.py writes it)."""
import ast
import configparser
import os
import pathlib
import shlex
import subprocess
from typing import Any

CROSS_FILE = "cross.ini"


class Target:
    def __init__(self, build: pathlib.Path) -> None:
        self.cross_file = configparser.ConfigParser(interpolation=None)
        self.is_cross = bool(self.cross_file.read(build / CROSS_FILE, encoding="utf-8"))
        self.machine: str = self.entry("host_machine", "cpu", os.uname().machine)
        self.root = pathlib.Path(self.entry("properties", "sys_root", "/"))
        self.emulator: list[str] = self.entry("binaries", "exe_wrapper", [])
        self.compiler: list[str] = self.entry("binaries", "c", ["cc"])
        self.strip: str = self.entry("binaries", "strip", "strip")

    def entry(self, section: str, name: str, native: object) -> Any:
        return ast.literal_eval(self.cross_file[section][name]) if self.is_cross else native

    def path(self, absolute: str) -> pathlib.Path:
        """Where the file is that the target knows by this path."""
        return self.root / absolute.removeprefix(str(self.root)).lstrip("/")

    def folder_of(self, library: str, variable: str) -> pathlib.Path:
        """A folder that pkg-config knows."""
        search = {"PKG_CONFIG_LIBDIR": ":".join(self.entry("properties", "pkg_config_libdir", [])),
                  "PKG_CONFIG_PATH": ""}
        return self.path(subprocess.check_output(["pkg-config", f"--variable={variable}", library], text=True,
                                                 env=os.environ | (search if self.is_cross else {})).strip())

    def ldd(self, binary: pathlib.Path) -> str:
        command = [*self.emulator, self.entry("properties", "loader", ""), "--list"] if self.is_cross else ["ldd"]
        return subprocess.check_output([*command, binary.resolve()], text=True)

    def launcher(self, program: pathlib.Path, folder: pathlib.Path) -> pathlib.Path:
        """A file that runs the program on this machine: the program itself, or a script that is written to `folder`."""
        if not self.is_cross:
            return program
        script = folder / f"emulated-{program.name}"
        command = shlex.join([*self.emulator, str(program.resolve())])
        script.write_text(f'#!/bin/sh\nexec {command} "$@"\n', encoding="utf-8")
        script.chmod(0o755)
        return script
