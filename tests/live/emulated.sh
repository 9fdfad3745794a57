#!/usr/bin/env bash
# Plays a drill of Redis in QEMU, as on an ARM laptop, and compares its digest with the native one: `emulated.sh FIREDRILL FOLDER`.
#
# The virtual machine has no network, another kernel, and a processor that neither has `xsavec` nor traps `cpuid`.
set -euo pipefail
firedrill=$(realpath "$1")
folder=$(realpath -m "$2")
cd "$(dirname "$0")/../.."
.ci/install busybox-static cpio redis-server
mkdir -p "$folder/packages"
cp sim/host/benches/drills/redis.toml "$folder"
echo 'file_system = "ext4"' >>"$folder/redis.toml"
cd "$folder"
printf '[[step]]\nat = "3700ms"\nkill = "a"\nfor = "1s"\n' >>redis.toml

# Unpacked and not installed, as they would replace this machine's own kernel or QEMU.
if [ ! -d system ]; then
  kernel=$(apt-cache depends linux-image-cloud-amd64 | awk '/Depends: linux-image/ { print $2 }')
  mapfile -t qemu < <(apt-get install --simulate --no-install-recommends qemu-system-x86 | awk '/^Inst/ { print $2 }')
  (cd packages && apt-get download "$kernel" "${qemu[@]}" qemu-system-{x86,common,data} seabios)
  for package in packages/*.deb; do dpkg --extract "$package" system.partial; done
  mv system.partial system
fi

rm -rf root
mkdir -p root/{bin,proc,usr/bin,drills}
cp /bin/busybox root/bin
cp "$firedrill" root/bin/firedrill
cp redis.toml root/drills
mapfile -t libraries < <(ldd "$firedrill" /usr/bin/redis-server | grep -oP '\s\K/\S+' | sort -u)
# A run also depends on the other files that its program reads.
cp --dereference --parents --preserve=timestamps "${libraries[@]}" /etc/ld.so.cache /usr/share/zoneinfo/Etc/UTC /usr/bin/redis-server root
cat >root/init <<'END'
#!/bin/busybox sh
/bin/busybox --install -s /bin
export PATH=/usr/bin:/bin NO_COLOR=1
cd /drills
# /proc is not mounted: a run must not depend on it.
firedrill run redis.toml --verbose | cat
poweroff -f
END
chmod +x root/init
(cd root && find . | cpio --create --format newc --quiet >../initrd)

boot() {
  local lib=$folder/system/usr/lib/x86_64-linux-gnu
  LD_LIBRARY_PATH=$lib:$folder/system/lib/x86_64-linux-gnu QEMU_MODULE_DIR=$lib/qemu timeout 900 system/usr/bin/qemu-system-x86_64 \
    -L system/usr/share/qemu -L system/usr/share/seabios -accel tcg -cpu "$1" -m 2048 -nic none -vga none -display none \
    -serial stdio -no-reboot -kernel system/boot/vmlinuz-* -initrd initrd -append 'console=ttyS0 quiet panic=-1' </dev/null | tr -d '\r'
}

"$firedrill" run redis.toml --verbose >native.txt
boot max >emulated.txt
grep --with-filename -E '^  (speed|digest) ' native.txt emulated.txt
digest=$(grep '^  digest' native.txt)
[ "$digest" = "$(grep '^  digest' emulated.txt)" ]

boot max,-fsgsbase >refused.txt
grep FSGSBASE refused.txt
