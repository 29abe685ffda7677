#!/usr/bin/env bash
# Installs what building, testing and checking Sextant needs, from the packages of Debian 12 or 13. GCC 16, CMake 4.4
# and Node.js 26 are not among them, and must be on the PATH (docs/guides/install.md).
#
#   deploy/install-deps.sh             everything
#   deploy/install-deps.sh --build     only what compiling the programs needs
#   deploy/install-deps.sh --runtime   only the libraries that the finished binaries load
#   deploy/install-deps.sh --peers     what `make bench-full` compares with on top of everything; no service is started
#   deploy/install-deps.sh --compat    what `make test-compat` runs on top of everything; no service is started
#   deploy/install-deps.sh --frameworks  the same for `make test-frameworks`
#   deploy/install-deps.sh --ci        the same as --compat, and the programs without which some tests skip
#   deploy/install-deps.sh --fuzz      what `make fuzz` needs on top of everything (libFuzzer)
#   deploy/install-deps.sh --sanitizers  what `make test-sanitizers` needs on top of everything
#   deploy/install-deps.sh --list      prints the package names, installs nothing
#
# Safe to run again: with everything in place it asks dpkg once and ends. Needs root, or sudo.
# On other systems, the first two forms name what they cannot install and succeed, so that the build goes on.
set -euo pipefail

# Packages whose names change with the release. A newer or unknown system gets those of Debian 13.
os_release="${TEST_SEXTANT_OS_RELEASE:-/etc/os-release}"
# shellcheck source=/dev/null
[[ -r "$os_release" ]] && . "$os_release"
if [[ "${VERSION_CODENAME:-}" == bookworm ]]; then
  boost=libboost1.74-dev postgresql=postgresql-15
  versioned=(libgrpc++1.51 libprotobuf32 libabsl20220623 libre2-9 librocksdb7.8 libspdlog1.10 libyaml-cpp0.7
    libcpp-httplib0.11 libcurl4)
else
  boost=libboost-dev postgresql=postgresql-17
  versioned=(libgrpc++1.51t64 libprotobuf32t64 libabsl20240722 libre2-11 librocksdb9.10 libspdlog1.15 libyaml-cpp0.8
    libcpp-httplib0.18 libcurl4t64)
fi

build_tools=(libc6-dev ninja-build ccache mold pkg-config make git dpkg-dev ca-certificates)
# Each library, and after it what its CMake config or headers ask for in turn.
libraries=(
  libgrpc++-dev libgrpc-dev protobuf-compiler protobuf-compiler-grpc libprotobuf-dev
  libabsl-dev libc-ares-dev libre2-dev zlib1g-dev libssl-dev
  librocksdb-dev libgflags-dev libsnappy-dev libzstd-dev liblz4-dev libbz2-dev
  libsqlite3-dev libspdlog-dev libfmt-dev libyaml-cpp-dev libcli11-dev nlohmann-json3-dev libedit-dev
  prometheus-cpp-dev libcurl4-openssl-dev libcivetweb-dev libcpp-httplib-dev libjemalloc-dev "$boost" libsystemd-dev
  libmariadb-dev libxxhash-dev libpq-dev
)
testing=(libgtest-dev libgmock-dev libboost-context-dev libbenchmark-dev sqlite3 python3 python3-yaml clang-format clang-tidy shellcheck flake8 mypy e2fsprogs zstd curl openssl
  etcd-server # edge-node/routes
  python3-grpcio python3-protobuf # client/python
  python3-pymysql mariadb-client sysbench) # what examples/ need; Go and npm are left out, for their size
[[ "${VERSION_CODENAME:-}" != bookworm ]] || testing+=(clang-tidy-22) # Version 14 cannot read C++23.
clang=(clang-22 libclang-rt-22-dev llvm-22) # The last names the functions in a report.
# The outside programs that tests/compat starts.
compat=(haproxy etcd-client iproute2 "$postgresql" patroni python3-etcd
  python3-pip python3-setuptools python3-wheel percona-toolkit
  mariadb-server-core python3-django python3-mysqldb python3-alembic ruby-activerecord ruby-mysql2)
# The console's browser test, the example in Go, and promtool for the alerts.
optional=(chromium golang-go golang-github-go-sql-driver-mysql-dev prometheus)
# With php-cgi and dbconfig-no-thanks, Adminer and phpMyAdmin need no web server and set up no database.
# The package wordpress does need a web server, so its test only unpacks it.
frameworks=(php-cli php-mysql php-laravel-framework php-doctrine-dbal default-jdk-headless libmariadb-java
  php-cgi php-mbstring php-xml dbconfig-no-thanks adminer phpmyadmin)
# The databases that bench/peers starts by itself, in folders of its own.
peers=("$postgresql" mariadb-server-core mariadb-client-core etcd-server etcd-client gnuplot-nox)
runtime=(
  "${versioned[@]}" libsqlite3-0 libzstd1 libprometheus-cpp-core1.0 libedit2 libjemalloc2 libsystemd0
  libmariadb3 libpq5
  ca-certificates # for S3; libcurl only recommends it
)

packages=("${build_tools[@]}" "${libraries[@]}" "${testing[@]}")
option="${1:-}"
case "$option" in
  "") ;;
  --build) packages=("${build_tools[@]}" "${libraries[@]}") ;;
  --runtime) packages=("${runtime[@]}") ;;
  --fuzz) packages+=("${clang[@]}") ;;
  --sanitizers) packages+=("${clang[@]}" dpkg-dev tcl) ;; # The last two build SQLite from its source.
  --peers) packages+=("${peers[@]}") ;;
  --compat) packages+=("${compat[@]}") ;;
  --frameworks) packages+=("${compat[@]}" "${frameworks[@]}") ;;
  --ci) packages+=("${compat[@]}" "${optional[@]}") ;;
  --list) printf '%s\n' "${packages[@]}"; exit 0 ;;
  *) echo "usage: $0 [--build | --runtime | --fuzz | --sanitizers | --peers | --compat | --frameworks | --ci | --list]" >&2; exit 2 ;;
esac

is_known_debian() { [[ "${VERSION_CODENAME:-}" =~ ^(bookworm|trixie)$ ]]; }

# Another system may have the libraries under other names or in a prefix, so CMake decides there what is missing.
give_up() {
  echo "install-deps: $*" >&2
  if is_known_debian || [[ -n "$option" && "$option" != --build ]]; then exit 1; fi
  echo "install-deps: continuing with the compiler and the libraries that CMake finds (docs/guides/install.md)" >&2
  exit 0
}

command -v dpkg-query >/dev/null ||
  give_up "this system has no dpkg. Install its equivalents of these Debian packages: ${packages[*]}"

# dpkg-query lists what it knows; what is not in its answer as installed is missing.
installed=$(dpkg-query -W -f='${db:Status-Status} ${Package}\n' "${packages[@]}" 2>/dev/null | sed -n 's/^installed //p') || true
missing=()
for package in "${packages[@]}"; do
  grep -qxF "$package" <<<"$installed" || missing+=("$package")
done
if ((${#missing[@]} == 0)); then
  echo "install-deps: all ${#packages[@]} packages are installed"
  exit 0
fi

root=()
if ((EUID != 0)); then
  command -v sudo >/dev/null || give_up "needs root to install: ${missing[*]}. Run it as root, or install sudo."
  root=(sudo)
fi
is_known_debian ||
  echo "install-deps: made for Debian 12 and 13, this is ${PRETTY_NAME:-unknown}; trying anyway" >&2

echo "install-deps: installing ${#missing[@]} packages: ${missing[*]}"
apt() { "${root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get -qq -o Dpkg::Use-Pty=0 -o Acquire::Retries=3 "$@"; }
apt update || give_up "apt-get update failed: is the package archive reachable?"
# Debian starts a service as soon as its package is installed, unless this file says no.
policy=/usr/sbin/policy-rc.d
if [[ ! -e "$policy" ]]; then
  printf '#!/bin/sh\nexit 101\n' | "${root[@]}" tee "$policy" >/dev/null
  "${root[@]}" chmod +x "$policy"
  trap '"${root[@]}" rm -f "$policy"' EXIT
fi
# In a bare image debconf complains that it cannot ask questions; nobody wants to be asked.
apt install -y --no-install-recommends "${missing[@]}" >/dev/null 2> >(grep -v '^debconf:' >&2) ||
  give_up "apt-get could not install: ${missing[*]}"
# Tests start these servers themselves: none is to run from the next start of the machine on.
for package in etcd-server haproxy patroni prometheus; do
  if [[ " ${missing[*]} " == *" $package "* ]] && command -v systemctl >/dev/null; then
    "${root[@]}" systemctl --quiet disable "${package%-server}" 2>/dev/null || true
  fi
done
if [[ " ${missing[*]} " == *" $postgresql "* && -d "/etc/postgresql/${postgresql#*-}/main" ]]; then
  echo manual | "${root[@]}" tee "/etc/postgresql/${postgresql#*-}/main/start.conf" >/dev/null
fi
echo "install-deps: done"
