package dev.belay.decision.access;

/** A secret that Belay must be able to read back. It never appears in responses, events or logs. */
public record Secret(String value) {
    @Override
    public String toString() {
        return "(hidden)";
    }
}
