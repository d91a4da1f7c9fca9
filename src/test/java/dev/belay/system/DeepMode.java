package dev.belay.system;

/** Some tests search at random, and find more the longer they do: {@code ./belay test --deep}. */
public final class DeepMode {
    private DeepMode() {}

    /**
     * What such a test runs with: how long it goes on, say.
     *
     * @param defaultValue when its topic is run by name
     * @param deepValue with {@code --deep}
     */
    public static <T> T select(T defaultValue, T deepValue) {
        return Boolean.getBoolean("belay.deep") ? deepValue : defaultValue;
    }
}
