package dev.belay.model.spec;

/**
 * Settings for booting a Linux kernel directly instead of from the VM's first disk. The kernel and
 * initrd are absolute paths on the server.
 */
public record KernelBoot(String kernel, String initrd, String commandLine) {}
