package dev.belay.qemu.qmp;

import tools.jackson.databind.JsonNode;

/** For tests that need only QEMU's replies. */
public final class NoOpListener implements QmpListener {
    @Override
    public void onEvent(String name, JsonNode data) {}

    @Override
    public void onClose(String reason) {}
}
