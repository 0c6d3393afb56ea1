<?php
// Usage: php wordpress.php ROOT HOST install|visit
// "install" creates a site with 40,000 posts. "visit" calls what its pages call, and prints the statements as JSON.
[, $root, $host, $mode] = $argv;

define('ABSPATH', "$root/usr/share/wordpress/");
define('DB_HOST', $host);
define('DB_NAME', 'shop');
define('DB_USER', 'root');
define('DB_PASSWORD', 'any');
define('DB_CHARSET', 'utf8mb4');
define('DB_COLLATE', '');
define('SAVEQUERIES', true);
define('DISABLE_WP_CRON', true);
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('WP_SITEURL', 'http://site.invalid');
define('WP_HOME', WP_SITEURL);
define('WP_INSTALLING', $mode == 'install');
$table_prefix = 'wp_';
$_SERVER['HTTP_HOST'] = 'site.invalid';

// This replaces WordPress's own function, so that nothing is sent.
function wp_mail() {
	return true;
}

require ABSPATH . 'wp-settings.php';
require_once ABSPATH . 'wp-admin/includes/admin.php';
add_filter('pre_http_request', fn() => new WP_Error('offline'));

function install() {
	global $wpdb;
	require_once ABSPATH . 'wp-admin/includes/upgrade.php';
	wp_install('Site', 'admin', 'admin@site.invalid', false, '', 'any');

	$rows = [
		"wp_posts (ID, post_author, post_date, post_date_gmt, post_modified, post_modified_gmt, post_content, post_title, post_excerpt,
			post_status, post_name, to_ping, pinged, post_content_filtered, post_parent, guid, menu_order, post_type, post_mime_type, comment_count)
		SELECT 100 + seq, 1 + seq % 40, @at := '2016-01-01' + INTERVAL seq * 2 HOUR, @at, @changed := @at + INTERVAL crc32(seq) % 9000 HOUR, @changed,
			repeat(md5(seq), 12), concat('Title ', md5(seq)), '',
			CASE WHEN seq % 10 >= 7 THEN 'inherit' WHEN seq % 97 = 0 THEN 'draft' ELSE 'publish' END, concat('post-', seq), '', '', '',
			IF(seq % 10 >= 7, 100 + seq - seq % 10, 0), concat('http://site.invalid/?p=', seq), 0,
			CASE WHEN seq % 10 >= 8 THEN 'attachment' WHEN seq % 10 = 7 THEN 'revision' WHEN seq % 200 = 1 THEN 'page' ELSE 'post' END,
			CASE WHEN seq % 10 < 8 THEN '' WHEN seq % 500 = 9 THEN 'application/pdf' ELSE 'image/jpeg' END, crc32(seq) % 50
		FROM seq_1_to_40000",
		"wp_postmeta (post_id, meta_key, meta_value) SELECT 100 + seq, 'sku', concat('sku-', seq) FROM seq_1_to_40000",
		"wp_term_relationships (object_id, term_taxonomy_id) SELECT ID, 1 FROM wp_posts WHERE ID > 100 AND ID % 20 = 0",
		"wp_comments (comment_post_ID, comment_author, comment_author_email, comment_date, comment_date_gmt, comment_content, comment_approved)
		SELECT 100 + seq * 4, 'Reader', concat(seq, '@site.invalid'), @at := '2016-01-01' + INTERVAL seq * 8 HOUR, @at, md5(seq), '1'
		FROM seq_1_to_10000",
	];
	foreach ($rows as $insert) {
		$wpdb->query("INSERT INTO $insert") or exit($wpdb->last_error);
	}
	$wpdb->query('ANALYZE TABLE wp_posts, wp_postmeta, wp_term_relationships, wp_comments');
}

// How often each call is made stands for the traffic of a site with visitors, feed readers, crawlers and editors.
function visit() {
	global $wpdb;
	$posts = fn($args) => fn() => new WP_Query($args);
	$calls = [
		[8, $posts([])],
		[8, $posts(['name' => 'post-12345'])],
		[4, $posts(['cat' => 1])],
		[4, $posts(['year' => 2020, 'monthnum' => 5])],
		[4, $posts(['author' => 7])],
		[4, $posts(['orderby' => 'comment_count', 'posts_per_page' => 5, 'no_found_rows' => true])],
		[4, $posts(['orderby' => 'modified', 'posts_per_page' => 5, 'no_found_rows' => true])],
		[4, fn() => get_comments(['number' => 5, 'status' => 'approve', 'post_status' => 'publish'])],
		[4, fn() => get_pages(['sort_column' => 'menu_order, post_title'])],
		[4, fn() => get_lastpostmodified('gmt')],
		[4, fn() => get_lastpostdate('gmt')],
		[2, fn() => wp_get_archives(['echo' => false])],
		[2, $posts(['meta_key' => 'sku', 'meta_value' => 'sku-777'])],
		[2, $posts(['orderby' => 'title', 'order' => 'ASC', 'no_found_rows' => true])],
		[2, fn() => get_page_by_title('Title ' . md5(201))],
		[2, fn() => post_exists('Title ' . md5(202))],
		[2, fn() => wp_count_posts()],
		[2, fn() => wp_count_attachments()],
		[2, fn() => count_user_posts(7)],
		[2, $posts(['post_type' => 'attachment', 'post_status' => 'inherit', 'post_mime_type' => 'application/pdf'])],
		[2, $posts(['post_status' => 'draft', 'orderby' => 'modified'])],
		[2, $posts(['post_type' => 'any', 'title' => 'Title ' . md5(203)])],
		[2, fn() => wp_get_post_revisions(110)],
		[2, $posts(['s' => 'abc123'])],
	];

	$wpdb->queries = [];
	foreach ($calls as [$times, $call]) {
		for ($i = 0; $i < $times; $i++) {
			wp_cache_flush();
			$call();
		}
	}
	echo json_encode(array_column($wpdb->queries, 0));
}

$mode == 'install' ? install() : visit();
