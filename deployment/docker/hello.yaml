# A small test VM. It replies to pings and to each line sent to port 7.
name: hello
memoryMiB: 128
level: restart
kernel: /usr/lib/belay/guest/vmlinuz
initrd: /usr/lib/belay/guest/initrd
commandLine: console=ttyS0 quiet panic=-1 no_timer_check tsc=unstable belay.name=hello belay.ip=10.94.1.100/24
disks:
  - {name: data, kind: mirrored, sizeMiB: 64}
nics:
  - {bridge: br0, address: 10.94.1.100}
