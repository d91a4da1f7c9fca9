package dev.belay.system;

/** Lets randomized tests run longer under {@code ./belay test --deep}. */
public final class DeepMode {
    private DeepMode() {}

    public static <T> T select(T defaultValue, T deepValue) {
        return Boolean.getBoolean("belay.deep") ? deepValue : defaultValue;
    }
}
