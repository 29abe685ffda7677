<?php
// The first hour with Debian's WordPress: php wordpress_hour.php FOLDER
// It fails at the first statement that the database refuses, which WordPress itself would only log.

$url = parse_url(getenv('DATABASE_URL'));
define('ABSPATH', "$argv[1]/");
define('WP_CONTENT_DIR', __DIR__ . '/wp-content');
define('DB_HOST', "$url[host]:$url[port]");
define('DB_NAME', 'main');
define('DB_USER', 'root');
define('DB_PASSWORD', '');
define('DB_CHARSET', 'utf8mb4');
define('DB_COLLATE', '');
define('WP_INSTALLING', true);
define('WP_SITEURL', 'http://blog.test');
define('DISABLE_WP_CRON', true);
$table_prefix = 'wp_';
$_SERVER['HTTP_HOST'] = 'blog.test';

// Nothing leaves the machine.
function wp_mail()
{
    return true;
}

require ABSPATH . 'wp-includes/plugin.php';
add_filter('pre_http_request', fn () => new WP_Error('offline'));
require ABSPATH . 'wp-settings.php';
require ABSPATH . 'wp-admin/includes/upgrade.php';

function step(string $name, callable $run)
{
    global $EZSQL_ERROR;
    $EZSQL_ERROR = [];
    $run();
    // It looks for a table by asking for it.
    same([], array_filter($EZSQL_ERROR, fn ($error) => !str_starts_with($error['query'], 'DESCRIBE')));
    echo "ok   $name\n";
}

function same($expected, $got)
{
    if ($expected !== $got) {
        fwrite(STDERR, 'expected ' . var_export($expected, true) . ', got ' . var_export($got, true) . "\n");
        exit(1);
    }
}

function titles(array $query): array
{
    return array_column((new WP_Query($query))->posts, 'post_title');
}

const SEARCHES = ['hello SAILOR' => 'Hello, sailor', 'über' => 'Über den Wolken', 'cafe creme' => 'Café crème',
                  'привет' => 'Привет, мир'];

step('install', function () {
    wp_install('Blog', 'ann', 'ann@example.test', false, '', 'secret');
    wp_installing(false);
    same(true, is_blog_installed());
});

step('the schema needs no change', fn () => same([], dbDelta('all', false)));

step('publish', function () {
    wp_delete_post(1, true);
    foreach (SEARCHES as $title) {
        wp_insert_post(['post_title' => $title, 'post_status' => 'publish', 'post_author' => 1,
                        'meta_input' => ['letters' => mb_strlen($title)]]);
    }
    same(['Über den Wolken'], titles(['meta_key' => 'letters', 'meta_value' => 14,
                                      'meta_compare' => '>', 'meta_type' => 'NUMERIC']));
});

step('failover', fn () => exec(getenv('FAILOVER') ?: 'true'));

step('search in four languages', function () {
    foreach (SEARCHES as $words => $title) {
        same([$title], titles(['s' => $words, 'post_type' => 'post']));
    }
    same(['Café crème', 'Hello, sailor', 'Über den Wolken', 'Привет, мир'],
         titles(['orderby' => 'title', 'order' => 'ASC']));
});

step('a plugin counts on the lenient mode', function () use ($wpdb) {
    dbDelta('CREATE TABLE wp_notes (id int NOT NULL, code varchar(3) NOT NULL, note text NOT NULL)');
    $wpdb->query("INSERT INTO wp_notes (id, code) VALUES (1, 'abcdef')");
    same(['1', 'abc', ''], $wpdb->get_row('SELECT * FROM wp_notes', ARRAY_N));
});

step('the page for repairs', function () use ($wpdb) {
    foreach (['CHECK', 'ANALYZE'] as $verb) {
        same('OK', $wpdb->get_row("$verb TABLE $wpdb->posts")->Msg_text);
    }
});
