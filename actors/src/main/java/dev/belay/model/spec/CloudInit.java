package dev.belay.model.spec;

import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.util.List;
import java.util.Optional;

/**
 * The configuration that cloud-init applies at a guest's first boot.
 *
 * @param hostname defaults to the VM's name
 * @param sshKeys the authorized keys, each in the format of a {@code .pub} file
 * @param userData a cloud-config document or a script
 * @param instanceId the instance ID; cloud-init runs once per ID. Defaults to the VM's name
 */
public record CloudInit(
        Optional<String> hostname,
        List<String> sshKeys,
        Optional<String> userData,
        @WireName("instance") Optional<String> instanceId) {
    public CloudInit {
        sshKeys = List.copyOf(sshKeys);
    }

    /**
     * Returns a copy whose instance ID defaults to the name under which the VM first booted. This
     * keeps cloud-init from running again when the VM has a new name.
     */
    public CloudInit withDefaultInstanceId(VmName originalName) {
        return new CloudInit(
                hostname,
                sshKeys,
                userData,
                instanceId.or(() -> Optional.of(originalName.value())));
    }

    /**
     * Keeps an instance ID that a rename has set, so that a later change does not repeat the setup.
     */
    public CloudInit withDefaultInstanceIdOf(Optional<CloudInit> previous) {
        return new CloudInit(
                hostname,
                sshKeys,
                userData,
                instanceId.or(() -> previous.flatMap(CloudInit::instanceId)));
    }
}
