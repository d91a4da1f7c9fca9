package dev.belay.model;

/**
 * The permission for one server to run a VM. It is tied to the server's current {@link
 * Incarnation}, so it does not survive a reboot or fencing. Only the run right with the latest
 * committed {@link Epoch} is valid (safety.md 1).
 */
public record ReplicaId(VmName vm, Epoch epoch, ServerName server, Incarnation incarnation) {
    @Override
    public String toString() {
        return vm + " " + epoch + " on " + server + incarnation;
    }
}
