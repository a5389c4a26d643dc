"""The measured programs. A new one is a file here and an entry in PROGRAMS."""
from apps.program import Program

from .gitea import Gitea
from .jupyterhub import JupyterHub
from .mediawiki import MediaWiki
from .minion import Minion
from .pg_boss import PgBoss
from .postfixadmin import PostfixAdmin
from .postgraphile import PostGraphile
from .powerdns import PowerDNS
from .prosody import Prosody
from .redmine import Redmine
from .roundcube import Roundcube
from .rt import RT
from .wagtail import Wagtail

PROGRAMS: list[type[Program]] = [Gitea, Wagtail, JupyterHub, PgBoss, PostGraphile, Redmine, MediaWiki, PowerDNS,
                                 Minion, RT, Prosody, Roundcube, PostfixAdmin]
