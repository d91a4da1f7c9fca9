package dev.belay.model;

/**
 * Identifies a replica, which is a VM's process on one server.
 *
 * <p>Committing an ID to the journal also gives that server permission to run the VM. Only the
 * permission with the latest committed {@link Epoch} is valid, which prevents the VM from running
 * twice (safety rule 1). The permission is tied to the server's current {@link Incarnation}, so it
 * does not survive a reboot or fencing.
 */
public record ReplicaId(VmName vm, Epoch epoch, ServerName server, Incarnation incarnation) {
    @Override
    public String toString() {
        return vm + " " + epoch + " on " + server + incarnation;
    }
}
