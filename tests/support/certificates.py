"""Certificates for tests, made by the openssl program.

    ca = Authority(folder, "ca"); crt, key = ca.sign("server", "localhost", "DNS:localhost,IP:127.0.0.1")
"""
import os
import pathlib
import subprocess


def openssl(*args, text=None):
    done = subprocess.run(["openssl", *map(str, args)], input=text, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"openssl {args}: {done.stderr}"


class Authority:
    """One that signs others; its own certificate is `root`."""

    def __init__(self, folder, name):
        self.folder, self.name = pathlib.Path(folder), name
        self.root, self.key = self.folder / f"{name}.crt", self.folder / f"{name}.key"
        openssl("req", "-x509", "-addext", "keyUsage=critical,keyCertSign,cRLSign", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", 30,
                "-subj", f"/CN={name}", "-keyout", self.key, "-out", self.root)

    def sign(self, name, common_name, alternatives=None, passphrase=None):
        """Returns the paths of certificate and key."""
        crt, key, request, extensions = (self.folder / f"{name}.{end}" for end in ("crt", "key", "csr", "ext"))
        openssl("req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-subj", f"/O=Tests/CN={common_name}",
                "-keyout", key, "-out", request, *(["-passout", f"pass:{passphrase}"] if passphrase else ["-nodes"]))
        extensions.write_text(f"subjectAltName={alternatives}\n" if alternatives else "basicConstraints=CA:FALSE\n", encoding="ascii")
        openssl("x509", "-req", "-in", request, "-CA", self.root, "-CAkey", self.key, "-days", 30, "-set_serial", 1 + abs(hash(name)) % 10**9,
                "-extfile", extensions, "-out", crt)
        os.chmod(key, 0o600)
        return str(crt), str(key)

    def revoke(self, crt):
        """Returns the path of a revocation list with that certificate in it."""
        config, crl = self.folder / f"{self.name}.conf", self.folder / f"{self.name}.crl"
        (self.folder / "index.txt").write_text("", encoding="ascii")
        (self.folder / "crlnumber").write_text("01\n", encoding="ascii")
        config.write_text(f"[ca]\ndefault_ca=d\n[d]\ndatabase={self.folder}/index.txt\ncrlnumber={self.folder}/crlnumber\n"
                          f"default_md=sha256\ndefault_crl_days=30\ncertificate={self.root}\nprivate_key={self.key}\n", encoding="ascii")
        openssl("ca", "-config", config, "-revoke", crt)
        openssl("ca", "-config", config, "-gencrl", "-out", crl)
        return str(crl)
