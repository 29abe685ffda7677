<?php
// The second migration of laravel_hour.php.

use Illuminate\Database\Migrations\Migration;
use Illuminate\Database\Schema\Blueprint;
use Illuminate\Support\Facades\Schema;

return new class extends Migration {
    public function up()
    {
        Schema::table('customers', function (Blueprint $table) {
            $table->string('email', 120)->change();
            $table->renameColumn('calls', 'visits');
            $table->longText('comment')->nullable()->after('email');
            $table->dropColumn('fax');
            $table->dropIndex(['born']);
        });
        Schema::table('orders', function (Blueprint $table) {
            $table->dropForeign(['customer_id']);
            $table->foreign('customer_id')->references('id')->on('customers')->cascadeOnDelete();
            $table->unique(['number', 'customer_id']);
        });
    }

    public function down()
    {
        Schema::table('orders', fn (Blueprint $table) => $table->dropUnique(['number', 'customer_id']));
    }
};
