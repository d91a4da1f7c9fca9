package dev.belay.system;

/** Some tests search at random, and find more the longer they do: {@code ./belay test --deep}. */
public final class Deep {
    private Deep() {}

    /**
     * How long such a test goes on.
     *
     * @param usual in each run of the suite
     * @param deep before a release
     */
    public static <T> T instead(T usual, T deep) {
        return Boolean.getBoolean("belay.deep") ? deep : usual;
    }
}
