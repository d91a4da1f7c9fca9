package dev.belay.model;

/**
 * A server's generation number, as recorded in the cluster's event journal. It increases after a
 * reboot or fencing, but not when only the JVM restarts. Zero means that the server was never
 * admitted to the cluster.
 */
public record Incarnation(long value) {
    public static final Incarnation NONE = new Incarnation(0);

    public Incarnation next() {
        return new Incarnation(value + 1);
    }

    public boolean isAfter(Incarnation other) {
        return value > other.value;
    }

    @Override
    public String toString() {
        return "#" + value;
    }
}
