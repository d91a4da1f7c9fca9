package dev.belay.feature.alert;

import dev.belay.model.WireName;
/**
 * What became of a message.
 *
 * @param channel by which it went: {@code command}, {@code webhook}, {@code heartbeat} or {@code mail}
 * @param error why it did not arrive; empty: it did, as far as can be seen
 * @param response what whoever took it said to that; empty: nothing
 */
public record DeliveryResult(@WireName("way") String channel, @WireName("fault") String error, @WireName("said") String response) {
    static DeliveryResult sent(String channel) {
        return new DeliveryResult(channel, "", "");
    }

    static DeliveryResult failed(String channel, String error) {
        return new DeliveryResult(channel, error, "");
    }
}
