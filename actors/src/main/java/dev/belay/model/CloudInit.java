package dev.belay.model;

import java.util.List;
import java.util.Optional;

/**
 * What the program cloud-init does in a guest at its first start.
 *
 * @param hostname empty: the VM's name
 * @param sshKeys may log in; each as in a {@code .pub} file
 * @param userData in cloud-init's own words, or a script
 * @param instance what cloud-init knows the guest by, and does all this once for; empty: the VM's
 *     name
 */
public record CloudInit(
        Optional<String> hostname,
        List<String> sshKeys,
        Optional<String> userData,
        Optional<String> instance) {
    public CloudInit {
        sshKeys = List.copyOf(sshKeys);
    }

    /** For a VM whose disks have been started by one of another name. */
    public CloudInit withDefaultInstanceId(VmName originalName) {
        return new CloudInit(
                hostname, sshKeys, userData, instance.or(() -> Optional.of(originalName.value())));
    }
}
