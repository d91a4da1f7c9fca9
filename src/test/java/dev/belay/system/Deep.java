package dev.belay.system;

/** Some tests search at random, and find more the longer they do: {@code ./belay test --deep}. */
public final class Deep {
    private Deep() {}

    /**
     * What such a test runs with: how long it goes on, say.
     *
     * @param usual when its topic is run by name
     * @param deep with {@code --deep}
     */
    public static <T> T instead(T usual, T deep) {
        return Boolean.getBoolean("belay.deep") ? deep : usual;
    }
}
