"""The measured programs. A new one is a file here and an entry in PROGRAMS."""
from apps.program import Program

from .gitea import Gitea
from .jupyterhub import JupyterHub
from .mediawiki import MediaWiki
from .pg_boss import PgBoss
from .postgraphile import PostGraphile
from .powerdns import PowerDNS
from .redmine import Redmine
from .wagtail import Wagtail

PROGRAMS: list[type[Program]] = [Gitea, Wagtail, JupyterHub, PgBoss, PostGraphile, Redmine, MediaWiki, PowerDNS]
