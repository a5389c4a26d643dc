#!/bin/sh
# Installs the packages RustDB needs, with apt or dnf; does nothing, in milliseconds, when all are there.
#   tools/install-deps.sh          what a build needs
#   tools/install-deps.sh console  and what building the web console needs
#   tools/install-deps.sh plugin   and what building the Raft plug-in needs
#   tools/install-deps.sh deb      and what building the Debian package needs
#   tools/install-deps.sh dist     and what the archive of `make dist` needs
#   tools/install-deps.sh cross    and what building and running that archive for arm64 needs
#   tools/install-deps.sh test     and what the tests and development targets need
#   tools/install-deps.sh oracle   and the PostgreSQL server that the long tests compare with, which only Debian 12 has
#   tools/install-deps.sh postgis  and PostGIS for that server, which `make oracle` needs
#   tools/install-deps.sh docs     what the site of the manual needs
#   tools/install-deps.sh distros  what `make distros` needs
#   tools/install-deps.sh bench    and what the benchmarks' report needs
#   tools/install-deps.sh applications  and what the applications of `make clients` need
#   tools/install-deps.sh spatial       and PostGIS, and the spatial programs of `make clients`
#   tools/install-deps.sh operators     and the tools of operators that `make clients` runs
#   tools/install-deps.sh bench-apps    and what the programs of `make bench-apps` need
# Without root it names what is missing and the command that installs it. On other systems it names what a build lacks.
# With --list after the group, it prints the names of its installed Debian packages instead.
# OS_RELEASE names a file to read in place of /etc/os-release.
set -eu
group=${1-}

# Debian's names. Of A|B, the first that apt offers is taken. A| is left out where apt does not offer it.
build_packages='
gcc g++ binutils make meson ninja-build pkg-config|pkgconf python3 ca-certificates
libc6-dev libllhttp-dev|node-llhttp
libcmocka-dev libedit-dev libgmp-dev libicu-dev libjemalloc-dev libmpfr-dev liblzma-dev libxml2-dev
libbrotli-dev libsnappy-dev
libcrypt-dev libjwt-dev liblz4-dev libpcre2-dev libsodium-dev libssl-dev libxxhash-dev libyajl-dev libzip-dev zlib1g-dev
libzstd-dev libnghttp2-dev libwslay-dev
libprotobuf-c-dev libprotobuf-dev protobuf-c-compiler protobuf-compiler
libcurl4-openssl-dev libgeos-dev libproj-dev tzdata
'
# The build needs GCC 16. Where that is not the default, and apt does not offer it either, clang 22 takes its place.
[ "$(cc -dumpversion 2>/dev/null | cut -d . -f 1)" -ge 16 ] 2>/dev/null || build_packages="$build_packages g++-16|clang-22"
[ -e /usr/share/zoneinfo/US/Eastern ] || build_packages="$build_packages tzdata-legacy|"
# The build does without these, so only root is asked for them.
[ "$(id -u)" -ne 0 ] || build_packages="$build_packages liburing-dev"
test_packages='
ccache clang-22 clang-format clang-tidy-22 flake8 libclang-rt-22-dev libfuse3-dev libsqlite3-dev llvm-22 mold mypy
openssl postgresql-client python3-psycopg2
git locales procps python3-pytest python3-venv valgrind
curl iproute2 nginx-light|nginx python3-h2 python3-yaml
python3-grpcio python3-numpy python3-protobuf python3-openpyxl python3-xlsxwriter
chromium|chromium-browser firefox-esr|firefox nftables qemu-user shellcheck sqlsmith strace util-linux zstd
prometheus prometheus-postgres-exporter
'
application_packages='
default-jdk-headless libhikaricp-java libpostgresql-jdbc-java ruby ruby-activerecord ruby-pg
python3-django python3-pytest python3-sqlalchemy php-cli php-intl php-mbstring php-pgsql php-xml
phpunit php-doctrine-dbal php-symfony-cache
libodbc2 python3-dev python3-setuptools python3-psycopg python3-psycopg-pool
libcurl3t64-gnutls|libcurl3-gnutls libevent-2.1-7t64|libevent-2.1-7 libopenipmi0t64|libopenipmi0 libssh2-1t64|libssh2-1
libsnmp40t64|libsnmp40|libsnmp-dev
'
# The libraries of the programs that come from Debian. The programs are only unpacked, so they set up no service.
measured_program_packages='
git ruby-actionpack-xml-parser ruby-addressable ruby-bundler ruby-commonmarker ruby-html-pipeline ruby-mini-magick
ruby-mocha ruby-net-ldap ruby-pg ruby-rails ruby-rbpdf ruby-redcarpet ruby-request-store ruby-roadie-rails ruby-rotp
ruby-rouge ruby-rqrcode ruby-sanitize ruby-task-list ruby-webrick ruby-zip
php-apcu php-cli php-intl php-mbstring php-pgsql php-xml libboost-program-options1.74.0 libluajit-5.1-2
libapache-session-perl libbusiness-hours-perl libcgi-emulate-psgi-perl libcgi-pm-perl libcgi-psgi-perl
libclass-accessor-perl libclone-perl libconvert-color-perl libcpanel-json-xs-perl libcrypt-eksblowfish-perl
libcrypt-x509-perl libcss-minifier-xs-perl libcss-squish-perl libdata-guid-perl libdata-ical-perl
libdata-page-pageset-perl libdate-extract-perl libdate-manip-perl libdatetime-format-natural-perl
libdatetime-locale-perl libdatetime-perl libdbi-perl libdbix-searchbuilder-perl libdevel-globaldestruction-perl
libemail-address-list-perl libemail-address-perl libencode-detect-perl libencode-hanextra-perl libencode-perl
libfile-sharedir-perl libfile-which-perl libgd-graph-perl libgd-text-perl libgnupg-interface-perl libgraphviz-perl
libhtml-formatexternal-perl libhtml-formattext-withlinks-andtables-perl libhtml-formattext-withlinks-perl
libhtml-gumbo-perl libhtml-mason-perl libhtml-mason-psgihandler-perl libhtml-quoted-perl libhtml-rewriteattributes-perl
libhtml-scrubber-perl libhttp-message-perl libipc-run-perl libipc-run3-perl libjavascript-minifier-xs-perl libjson-perl
liblist-moreutils-perl liblocale-maketext-fuzzy-perl liblocale-maketext-lexicon-perl liblog-dispatch-perl
libmailtools-perl libmime-tools-perl libmime-types-perl libmodule-path-perl libmodule-refresh-perl
libmodule-versions-report-perl libmoose-perl libmoosex-nonmoose-perl libmoosex-role-parameterized-perl libnet-cidr-perl
libnet-ip-perl libnet-ldap-perl libnet-ssleay-perl libparallel-forkmanager-perl libpath-dispatcher-perl
libperlio-eol-perl libplack-perl libpod-parser-perl libregexp-common-net-cidr-perl libregexp-common-perl
libregexp-ipv6-perl librole-basic-perl libscope-upper-perl libstring-shellquote-perl libsymbol-global-name-perl
libtext-autoformat-perl libtext-password-pronounceable-perl libtext-quoted-perl libtext-template-perl
libtext-wikiformat-perl libtext-worddiff-perl libtext-wrapper-perl libtime-parsedate-perl libtimedate-perl
libtree-simple-perl libuniversal-require-perl liburi-perl libweb-machine-perl libwww-perl libxml-rss-perl
libxml-simple-perl starlet libdbd-pg-perl libmojo-pg-perl libyaml-libyaml-perl lua5.4 lua-bitop lua-dbi-postgresql
lua-expat lua-filesystem lua-sec lua-socket php-auth-sasl php-mail-mime php-masterminds-html5 php-net-smtp
php-pear libterm-readkey-perl
'
oracle_packages='postgresql-15|'
oracle_version_min=15.20 # the tests expect its answers
plugin_packages='golang-go'
deb_packages="dpkg-dev $plugin_packages"
dist_packages="patchelf libpython3-dev $plugin_packages"
# A Node from elsewhere brings its own npm, and Debian's would conflict with it.
console_packages=$(command -v npm >/dev/null || echo nodejs npm)

case $group in
'') wanted=$build_packages ;;
console) wanted="$build_packages $console_packages" ;;
plugin) wanted="$build_packages $plugin_packages" ;;
deb) wanted="$build_packages $deb_packages" ;;
dist) wanted="$build_packages $dist_packages" ;;
cross) wanted="$build_packages $dist_packages gcc-aarch64-linux-gnu g++-aarch64-linux-gnu libc6-dev-arm64-cross
    g++-16-aarch64-linux-gnu|clang-22 qemu-user" ;;
test) wanted="$build_packages $deb_packages $dist_packages $test_packages" ;;
oracle) wanted="$build_packages $oracle_packages" ;;
postgis) wanted="$build_packages $oracle_packages postgresql-15-postgis-3|" ;;
docs) wanted=mkdocs ;;
distros) wanted='debootstrap git' ;;
bench) wanted="$build_packages $test_packages $oracle_packages $console_packages nghttp2-client python3-matplotlib sysbench
    python3-faiss python3-psycopg libopenblas0-serial fuse3 postgresql-15-postgis-3|" ;;
applications) wanted="$build_packages $console_packages $application_packages" ;;
spatial) wanted="$build_packages $oracle_packages postgresql-15-postgis-3 postgis gdal-bin osm2pgsql python3-asgiref
    python3-sqlparse python3-geoalchemy2 python3-geopandas" ;;
operators) wanted="$build_packages $oracle_packages pgbadger pg-activity check-postgres ansible odbc-postgresql libodbc2
    libtext-csv-xs-perl libjson-xs-perl python3-psycopg python3-psycopg2" ;;
bench-apps) wanted="$build_packages $console_packages $measured_program_packages" ;;
*)
    echo "usage: $0 [console | plugin | deb | dist | cross | test | oracle | postgis | docs | distros | bench | applications | spatial | operators | bench-apps]" >&2
    exit 2
    ;;
esac

# shellcheck disable=SC1090
family=$([ -r "${OS_RELEASE:=/etc/os-release}" ] && . "$OS_RELEASE" && echo " ${ID-} ${ID_LIKE-} ") || true

# Ends the script, with success if the programs and libraries are there, from whatever source.
end_by_probing() {
    case $group in
    console) set -- node npm ;;
    plugin) set -- go flock ;;
    deb) set -- dpkg-deb ;;
    dist) set -- patchelf dpkg-query ;;
    cross) set -- patchelf dpkg-query aarch64-linux-gnu-gcc aarch64-linux-gnu-g++ qemu-aarch64 ;;
    *) set -- ;;
    esac
    exec "$(dirname "$0")/name_missing.sh" "$@"
}

# ---- dnf ----

# Libraries and most programs are asked for by what they provide, which stays when a package is renamed.
wanted_of_dnf() {
    echo gcc gcc-c++ binutils make meson ninja-build python3 glibc-devel diffutils findutils tzdata /usr/bin/pkg-config \
        /usr/bin/protoc /usr/bin/protoc-gen-c protobuf-devel libjwt-devel llhttp-devel wslay-devel
    printf 'pkgconfig(%s)\n' cmocka gmp icu-i18n jemalloc libbrotlienc libcrypt libcurl libedit liblz4 liblzma libnghttp2 \
        libpcre2-8 libprotobuf-c libsodium libssl libxml-2.0 libxxhash libzip libzstd mpfr snappy yajl zlib geos proj
    [ "$(id -u)" -ne 0 ] || echo 'pkgconfig(liburing)'
    case $group in
    console) command -v npm >/dev/null || echo /usr/bin/node /usr/bin/npm ;;
    plugin) echo golang /usr/bin/flock ;;
    test)
        echo golang ccache clang clang-tools-extra compiler-rt libasan libubsan llvm mold chromium firefox git iproute \
            nftables nginx openssl patchelf procps-ng strace util-linux valgrind valgrind-devel zstd python3-devel \
            'pkgconfig(fuse3)' 'pkgconfig(sqlite3)' /usr/bin/curl /usr/bin/psql /usr/bin/qemu-x86_64 /usr/bin/shellcheck
        printf 'python3dist(%s)\n' flake8 grpcio h2 mypy numpy openpyxl protobuf psycopg2 pytest pyyaml xlsxwriter
        ;;
    esac
}

# shellcheck disable=SC2086 # the lists are meant to be split
install_with_dnf() {
    wanted=$(wanted_of_dnf)
    ! rpm -q --whatprovides $wanted >/dev/null 2>&1 || return 0
    missing=
    for package in $wanted; do
        rpm -q --whatprovides "$package" >/dev/null 2>&1 || missing="$missing $package"
    done
    if [ "$(id -u)" -eq 0 ]; then
        echo "Installing packages:$missing"
        dnf install -y --setopt=install_weak_deps=False --setopt=strict=False $missing
    else
        echo "Missing packages:$missing" >&2
        echo "Install them with: sudo dnf install$(printf " '%s'" $missing)" >&2
    fi
}

case $family in
*' debian '* | *' ubuntu '*) ;;
*)
    ! command -v dnf >/dev/null || install_with_dnf
    end_by_probing
    ;;
esac

# ---- apt ----

# listed NAME LIST: the list has one name a line.
listed() {
    case "
$2
" in
    *"
$1
"*) ;;
    *) return 1 ;;
    esac
}

# first_listed CHOICES LIST: sets `name` to the first of A|B that the list has, or fails.
first_listed() {
    rest=${1%|}'|'
    while [ -n "$rest" ]; do
        name=${rest%%|*} rest=${rest#*|}
        ! listed "$name" "$2" || return 0
    done
    return 1
}

# candidates CHOICES...: prints the name and the version of each package that apt offers.
candidates() {
    echo "$*" | tr '|' ' ' | LC_ALL=C xargs apt-cache policy |
        awk '/^[^ ]/ { sub(/:$/, ""); name = $0 } $1 == "Candidate:" && $2 != "(none)" { print name, $2 }'
}

# Sets `missing` and `upgrade` to what is to be installed, by apt's present lists.
choose() {
    offers=$(candidates "$absent" postgresql-15)
    offered=$(echo "$offers" | cut -d ' ' -f 1)
    missing='' upgrade=''
    for choices in $absent; do
        if first_listed "$choices" "$offered"; then
            missing="$missing $name"
        elif [ "$choices" = "${choices%|}" ]; then
            missing="$missing ${choices%%|*}"
        fi
    done
    if $oracle_is_old && dpkg --compare-versions "$(echo "$offers" | sed -n 's/^postgresql-15 //p')" ge $oracle_version_min; then
        upgrade=' postgresql-15'
    fi
}

# Ends the script if a compiler is missing that apt does not offer.
require_offered_compiler() {
    case " $missing " in
    *' g++-16 '*) ! listed g++-16 "$offered" || return 0 ;;
    *) return 0 ;;
    esac
    echo "RustDB needs GCC 16 or clang 22, and apt offers neither g++-16 nor clang-22." >&2
    echo "Debian 12 has clang-22 in bookworm-security. Add that source if it is absent, and run apt-get update." >&2
    exit 1
}

# shellcheck disable=SC2016 # the fields are dpkg's
installed=$(echo "$wanted" | tr '|' ' ' | xargs dpkg-query -W -f='${db:Status-Status} ${Package}\n' 2>/dev/null |
    sed -n 's/^installed //p')
[ "${2-}" != --list ] || exec echo "$installed"
absent=
for choices in $wanted; do
    first_listed "$choices" "$installed" || absent="$absent $choices"
done
oracle_is_old=false
if listed postgresql-15 "$installed" &&
    dpkg --compare-versions "$(dpkg-query -W -f='${Version}' postgresql-15)" lt $oracle_version_min; then
    oracle_is_old=true
fi
[ -n "$absent" ] || $oracle_is_old || exit 0
choose

if [ "$(id -u)" -ne 0 ]; then
    [ -z "$upgrade" ] || echo "The tests expect PostgreSQL $oracle_version_min. Upgrade with: sudo apt-get install$upgrade" >&2
    [ -n "$missing" ] || exit 0
    case $family in ' debian '*) require_offered_compiler ;; esac
    echo "Missing packages:$missing" >&2
    echo "Install them with: sudo apt-get install --no-install-recommends$missing" >&2
    case $family in
    ' debian '*) exit 1 ;;
    *) end_by_probing ;; # a relative's packages may be too old, so that its user has got the libraries elsewhere
    esac
fi

# Runs apt-get once no other program holds a lock of apt or dpkg, such as the automatic upgrades after a boot.
# apt-get can itself wait only for one of those locks.
patient_apt_get() {
    deadline=$(($(date +%s) + 900))
    until errors=$({ LC_ALL=C apt-get -q "$@" >&3; } 2>&1); do
        if ! holder=$(echo "$errors" | grep -m 1 'Could not get lock') || [ "$(date +%s)" -ge "$deadline" ]; then
            echo "$errors" >&2
            return 1
        fi
        echo "Waiting for another installation. ${holder#E: }" >&2
        sleep 5
    done 3>&1
    [ -z "$errors" ] || echo "$errors" >&2
}

# Container images come without lists, and then apt offers nothing yet.
[ -n "$missing$upgrade" ] || [ -z "$(apt-get indextargets 'Identifier: Packages')" ] || exit 0
patient_apt_get update
choose
require_offered_compiler
missing=$missing$upgrade
[ -n "$missing" ] || exit 0

# Installing a PostgreSQL server would create a cluster and start it on port 5432, which is the port RustDB serves on.
# A drop-in forbids it for the time of the installation.
drop_in=/etc/postgresql-common/createcluster.d/rustdb.conf
policy=
trap 'rm -f "$drop_in" $policy' EXIT
trap 'exit 1' INT TERM
case "$missing" in
*postgresql-15*)
    mkdir -p "${drop_in%/*}"
    echo 'create_main_cluster = false' >"$drop_in"
    ;;
esac

# Prometheus's packages would start services too. A policy that the machine has already is left as it is.
if [ ! -e /usr/sbin/policy-rc.d ]; then
    policy=/usr/sbin/policy-rc.d
    printf '#!/bin/sh\nexit 101\n' >"$policy"
    chmod 755 "$policy"
fi

echo "Installing packages:$missing"
export DEBIAN_FRONTEND=noninteractive
# Without Pattern-Only, apt would take a name that it does not know for a regular expression, and install what matches.
# shellcheck disable=SC2086
patient_apt_get install -y --no-install-recommends -o APT::Cmd::Pattern-Only=true $missing

# Nor are they to start with the next boot.
for package in $missing; do
    case $package in
    prometheus*) ! command -v systemctl >/dev/null || systemctl --quiet disable "$package" ;;
    esac
done
