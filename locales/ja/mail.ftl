mail-subject = { $name }：VPN プロファイルのご案内
mail-title = VPN プロファイルのご案内
mail-greeting = { $person } 様
mail-intro = { $name } がユーザー { $user } の VPN プロファイルを用意しました。
mail-how = VPN を使用するデバイスでリンクを開いてください。ページに次の手順が表示されます。
mail-button = VPN を設定する
mail-address = ボタンが機能しない場合は、次のアドレスをブラウザーにコピーしてください。
mail-fact = { $label }：{ $value }
