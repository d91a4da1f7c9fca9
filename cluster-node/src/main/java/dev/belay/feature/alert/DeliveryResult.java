package dev.belay.feature.alert;

import dev.belay.model.WireName;

/**
 * The result of an attempt to deliver an alert.
 *
 * @param channel {@code command}, {@code webhook}, {@code heartbeat}, {@code mail}, {@code snmp},
 *     {@code syslog} or {@code activity}
 * @param error why the delivery failed; empty on success
 * @param response the receiver's response; may be empty
 */
public record DeliveryResult(
        @WireName("way") String channel,
        @WireName("fault") String error,
        @WireName("said") String response) {
    static DeliveryResult sent(String channel) {
        return new DeliveryResult(channel, "", "");
    }

    static DeliveryResult failed(String channel, String error) {
        return new DeliveryResult(channel, error, "");
    }

    DeliveryResult withChannel(String newChannel) {
        return new DeliveryResult(newChannel, error, response);
    }
}
