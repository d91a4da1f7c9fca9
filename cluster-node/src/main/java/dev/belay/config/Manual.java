package dev.belay.config;

/** Locates the locally installed documentation, so that messages can refer to it. */
public final class Manual {
    private Manual() {}

    /**
     * Returns the path of a documentation page. The launcher script sets the base directory. The
     * default directory is correct when Belay runs from a source checkout.
     */
    public static String pagePath(String name) {
        return System.getProperty("belay.docs", "docs") + "/" + name;
    }
}
