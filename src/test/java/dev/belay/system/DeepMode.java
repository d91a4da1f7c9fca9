package dev.belay.system;

/** Lets randomized tests run longer under {@code ./belay test --deep}. */
public final class DeepMode {
    private DeepMode() {}

    /**
     * Returns {@code deepValue} if the tests run with {@code --deep}, and {@code defaultValue}
     * otherwise.
     */
    public static <T> T select(T defaultValue, T deepValue) {
        return Boolean.getBoolean("belay.deep") ? deepValue : defaultValue;
    }
}
