# Test guest. To check that a server can run VMs: belay vm create -f /opt/belay/guest/vm.yaml --wait
name: first
memoryMiB: 128
kernel: /opt/belay/guest/vmlinux
initrd: /opt/belay/guest/initrd
commandLine: console=ttyS0 quiet panic=-1 no_timer_check tsc=unstable belay.name=first
