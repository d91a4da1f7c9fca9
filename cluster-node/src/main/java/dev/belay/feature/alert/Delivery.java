package dev.belay.feature.alert;

/**
 * What became of a message.
 *
 * @param way by which it went: {@code command}, {@code webhook}, {@code heartbeat} or {@code mail}
 * @param fault why it did not arrive; empty: it did, as far as can be seen
 * @param said what whoever took it said to that; empty: nothing
 */
public record Delivery(String way, String fault, String said) {
    static Delivery sent(String way) {
        return new Delivery(way, "", "");
    }

    static Delivery failed(String way, String fault) {
        return new Delivery(way, fault, "");
    }
}
