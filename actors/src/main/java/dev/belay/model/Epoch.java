package dev.belay.model;

/**
 * The sequence number of a replica, which is a VM's process on one server (see {@link ReplicaId}).
 * Each new replica of a VM gets the next number, and numbers are never reused. Zero means that the
 * VM has never run.
 */
public record Epoch(long value) {
    public static final Epoch NONE = new Epoch(0);

    public Epoch next() {
        return new Epoch(value + 1);
    }

    public Epoch previous() {
        return new Epoch(value - 1);
    }

    public boolean isAfter(Epoch other) {
        return value > other.value;
    }

    @Override
    public String toString() {
        return "e" + value;
    }
}
