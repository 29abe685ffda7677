#!/usr/bin/env bash
# Installs conda-forge's GCC 16 and CMake 4.4 for a container, because Debian 12 and 13 have older ones. It needs
# micromamba, and changes nothing outside PREFIX. Put PREFIX/bin first on the PATH.
#
#   install-toolchain.sh PREFIX
set -euo pipefail
prefix=$(realpath -m "${1:?usage: install-toolchain.sh PREFIX}")
machine=$(uname -m)
platform=linux-${machine/x86_64/64}

# The two have separate folders, or the linker would find CMake's libcurl and OpenSSL before Debian's.
create() { micromamba create --quiet --yes --prefix "$prefix/$1" --override-channels --channel conda-forge "${@:2}"; }
create gcc "gxx_impl_$platform=16.2.0" "binutils_impl_$platform=2.46.1"
create cmake cmake=4.4.4
# CMake also searches its own folder, where it would find the packages of the libraries that it runs with.
rm -rf "${prefix:?}"/cmake/{include,lib/cmake,lib/pkgconfig}

mkdir -p "$prefix/bin"
ln -sf "$prefix"/cmake/bin/{cmake,cpack,ctest} "$prefix/bin"
# By itself, this GCC takes conda-forge's C library, and does not know Debian's folders for one architecture.
debian="--sysroot=/ -B/usr/lib/$machine-linux-gnu -idirafter /usr/include/$machine-linux-gnu"
# Its usual specs would make every program look for libraries in this folder first, on every machine.
debian+=" -specs=builtin.specs"
for name in cc gcc c++ g++; do
  printf '#!/bin/sh\nexec "%s" %s "$@"\n' "$prefix/gcc/bin/$machine-conda-linux-gnu-$name" "$debian" >"$prefix/bin/$name"
  chmod +x "$prefix/bin/$name"
done
