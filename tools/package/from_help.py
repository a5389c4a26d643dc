#!/usr/bin/python3
"""Writes the man page or the bash completion from the program's own --help, so that neither can go stale.

    tools/package/from_help.py man|bash PROGRAM
"""
import dataclasses
import os
import pathlib
import re
import shlex
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
HELP_COLUMN = 30  # where the description of an option starts (src/cli/options.c)
OPTION = re.compile(r"(?:(-\S), )?(--[\w-]+)(?: (.+))?")


@dataclasses.dataclass
class Option:
    flags: list[str]  # none: an argument without a name
    value: str
    text: str


@dataclasses.dataclass
class Command:
    name: str
    usage: str
    summary: str
    options: list[Option]
    more: str


def output(program: str, *arguments: str) -> str:
    return subprocess.run([program, *arguments], check=True, capture_output=True, text=True).stdout


def read_options(block: str) -> list[Option]:
    options: list[Option] = []
    for line in block.splitlines():
        left, text = line[:HELP_COLUMN].strip(), line[HELP_COLUMN:]
        if line[HELP_COLUMN - 1:HELP_COLUMN].strip():  # a long option has its line to itself
            left, text = line.strip(), ""
        if not left:
            options[-1].text = f"{options[-1].text} {text}".strip()
        elif named := OPTION.fullmatch(left):
            options.append(Option([flag for flag in named.group(1, 2) if flag], named[3] or "", text))
        else:
            options.append(Option([], left, text))
    return options


def read_commands(program: str) -> list[Command]:
    commands = []
    for name in re.findall(r"^  ([a-z][\w-]*) ", output(program, "--help"), re.MULTILINE):
        head, options, *more = output(program, name, "--help").split("\n\n")
        usage, summary = head.split("\n", 1)
        commands.append(Command(name, usage.removeprefix("Usage: "), summary, read_options(options), "\n\n".join(more)))
    return commands


def roff(text: str) -> str:
    text = text.replace("\\", r"\e").replace("-", r"\-").replace("`", r"\(ga").replace("'", r"\(aq")
    return "\n".join(r"\&" + line if line else ".PP" for line in text.strip().splitlines())


def man_section(command: Command) -> list[str]:
    lines = [f".SS rustdb {command.name}", roff(command.summary)]
    for option in command.options:
        flags = ", ".join(rf"\fB{roff(flag)}\fR" for flag in option.flags)
        value = rf"\fI{roff(option.value)}\fR" if option.value else ""
        lines += [".TP", f"{flags} {value}".strip(), roff(option.text)]
    return lines + [".PP", roff(command.more)] if command.more else lines


def man_page(commands: list[Command], version: str) -> str:
    template = (HERE / "rustdb.1.in").read_text(encoding="utf-8")
    synopsis = "\n.br\n".join(roff(command.usage) for command in commands)
    sections = "\n".join(line for command in commands for line in man_section(command))
    return template.replace("@VERSION@", version).replace("@SYNOPSIS@", synopsis).replace("@COMMANDS@", sections)


def completion(commands: list[Command]) -> str:
    values, flags = [], []
    for command in commands:
        for option in command.options:
            if option.flags and option.value:
                patterns = " | ".join(shlex.quote(f"{command.name} {flag}") for flag in option.flags)
                values.append(f"    {patterns}) value={shlex.quote(option.value)} ;;")
        names = " ".join(option.flags[-1] for option in command.options if option.flags)
        arguments = [option.value.strip("[]") for option in command.options if not option.flags]
        argument = next((value for value in arguments if not value.islower()), "")
        values += [f"    '{command.name} {command.name}') action={shlex.quote(value.replace('|', ' '))} ;;"
                   for value in arguments if value.islower()]
        flags.append(f"    {command.name}) words={shlex.quote(names)} value={shlex.quote(argument)} ;;")
    template = (HERE / "completion.bash.in").read_text(encoding="utf-8")
    return (template.replace("@COMMANDS@", " ".join(command.name for command in commands))
            .replace("@FLAGS@", "\n".join(flags)).replace("@VALUES@", "\n".join(values)))


def main() -> None:
    if len(sys.argv) != 3 or sys.argv[1] not in ("man", "bash"):
        sys.exit(__doc__)
    program = os.path.abspath(sys.argv[2])
    commands = read_commands(program)
    version = output(program, "--version").split()[1]
    sys.stdout.write(man_page(commands, version) if sys.argv[1] == "man" else completion(commands))


if __name__ == "__main__":
    main()
