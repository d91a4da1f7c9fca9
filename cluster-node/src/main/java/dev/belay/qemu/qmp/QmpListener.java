package dev.belay.qemu.qmp;

import tools.jackson.databind.JsonNode;

/**
 * Receives events from a QMP server, in order of arrival. The listener runs on the thread that also
 * reads command replies, so it should return quickly and must never wait for a reply.
 */
public interface QmpListener {
    void onEvent(String name, JsonNode data);

    /**
     * Reports that the connection has closed. Called once, after the last event. It is not called
     * for a failed connection attempt, which {@link QmpClient#connect} reports instead.
     */
    void onClose(String reason);
}
